"""Runs in which the user has replaced all packaged networks."""

from gsanet.segment.matting.network import matting_name
from gsanet.weights.models import is_model_name
from gsanet.weights.packaged import is_tracker_file


def replaces_packaged_networks(refine: str | None, matting: str | None) -> bool:
    """Whether the options ``refine`` and ``matting`` are both off, or name files of the user.

    With the user's own GSA-Net, such a run accepts no license of a packaged model. Prompts, IDs and corrections still
    need a tracker, so they get the networks for commercial use.
    """
    return (refine is None or is_tracker_file(str(refine))) and not is_model_name(matting_name(matting))
