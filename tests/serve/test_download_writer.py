"""Which files a download has."""

from unittest.mock import patch

import pytest

from gsanet.preview.download.options import ExportOptions
from gsanet.preview.download.request import ExportRequest
from gsanet.preview.download.writer import DownloadWriter
from gsanet.preview.frames import PreviewFrame
from gsanet.video.trim import TimeRange


@pytest.mark.parametrize(("at", "names"), [(0, ["object1"]), (1, ["object1", "object2"]), (2, ["object2"])])
def test_a_frame_gets_a_file_only_for_its_own_objects(tmp_path, at, names):
    shown = ([1], [1, 2], [2])
    views = [PreviewFrame(time, 0, 0, 0, tuple((id, (0, 0, 9, 9)) for id in ids)) for time, ids in enumerate(shown)]
    request = ExportRequest(ExportOptions("png", per_object=True, at=at), views)
    with patch("gsanet.preview.download.writer.open_clip"), patch.object(DownloadWriter, "_write_cutout") as write:
        DownloadWriter(request, "clip.mp4", TimeRange(), {}, has_prompts=False).write(tmp_path / "out", print)
    assert [call.args[1].name for call in write.call_args_list] == names
