"""The core of a service that cuts out uploaded videos: python service.py CLIP OUT.webm.

A web framework would create one `Job` for each upload, run it in a thread, and show its attributes to the client.
"""

import io
import sys
from concurrent.futures import CancelledError, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from pathlib import Path

from PIL import Image

import gsanet


@dataclass
class Job:
    """One upload. Other threads read its attributes, and may set `cancelled`."""

    upload: bytes
    cancelled: bool = False
    progress: float = 0
    preview: bytes | None = None
    """A small PNG with the first frame that shows a subject. It is there long before the video."""
    warnings: list[str] = field(default_factory=list)

    def run(self, segmenter: gsanet.Segmenter) -> bytes:
        """The cut-out as a WebM file. Raises CancelledError, or GsanetError with one line for the client."""
        return gsanet.remove(
            self.upload, segmenter=segmenter, progress=self._report, watch=self._watch, on_warning=self.warnings.append
        )

    def _report(self, done: int, total: int | None) -> None:
        if self.cancelled:
            raise CancelledError  # any exception ends the run, and deletes its temporary files
        self.progress = done / total if total else 0

    def _watch(self, frame: gsanet.FrameResult) -> None:
        if self.preview is None and frame.mask.any():
            image, file = Image.fromarray(frame.cutout), io.BytesIO()
            image.thumbnail((320, 320))
            image.save(file, "PNG")
            self.preview = file.getvalue()


def main(clip: Path, out: Path) -> None:
    """Runs one job, and prints its progress. Ctrl-C cancels it."""
    segmenter = gsanet.Segmenter.from_pretrained()  # once; all threads share it
    job = Job(clip.read_bytes())
    with ThreadPoolExecutor(1) as pool:
        video = pool.submit(job.run, segmenter)
        try:
            while wait([video], timeout=1).not_done:
                print(f"{job.progress:.0%}")
        except KeyboardInterrupt:
            job.cancelled = True
            sys.exit("cancelled")
    out.write_bytes(video.result())
    if job.preview is not None:
        out.with_suffix(".png").write_bytes(job.preview)
    print(out, *job.warnings, sep="\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
