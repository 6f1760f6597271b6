"""Write the journal of a stopped run of one release, for ``test_journals.py``. Never edit what it wrote.

With the sources of the release: ``PYTHONPATH=src python make_journal.py FOLDER [MODEL]``
"""

import sys
from contextlib import suppress
from pathlib import Path

from make_cutouts import write_rabbit

from gsanet import Segmenter, segment_to_folder


def stop(done: int, total: int | None) -> None:
    """Stop a run after its first frame."""
    if done:
        raise KeyboardInterrupt


if __name__ == "__main__":
    folder = Path(sys.argv[1])
    folder.mkdir(parents=True)
    write_rabbit(folder / "rabbit.mp4")
    segmenter = Segmenter.from_pretrained(*sys.argv[2:])
    with suppress(KeyboardInterrupt):
        segment_to_folder(folder / "rabbit.mp4", folder, segmenter=segmenter, save="masks", progress=stop)
