"""Limits of a server for uploads, jobs and stored results."""

from gsanet.utils.config import PositiveFloat, PositiveInt, config_dataclass
from gsanet.utils.errors import GsanetError


@config_dataclass
class Limits:
    """Limits with the names of the options of ``gsanet serve``. Error messages contain the exceeded limit."""

    max_size: PositiveFloat = 512
    """Maximum size of an upload in megabytes, with clip and background."""
    max_seconds: PositiveFloat = 300
    """Maximum length of a clip, or of its selected time range, in seconds."""
    max_pixels: PositiveFloat = 9
    """Maximum frame size of a video in million pixels. 4K has 8.3."""
    max_photo_pixels: PositiveFloat = 51
    """Maximum size of a photo in million pixels. Cameras with "50 megapixels" have slightly more than 50."""
    jobs: PositiveInt = 1
    """Number of jobs that run in parallel. A single job already uses all CPU cores."""
    queue: PositiveInt = 32
    """Maximum number of waiting jobs."""
    keep: PositiveFloat = 60
    """Minutes after which the upload and the results of a finished job are deleted."""
    max_disk: PositiveFloat = 20
    """Gigabytes of uploads and results. A new job that needs space deletes the oldest finished jobs."""
    upload_timeout: PositiveFloat = 20
    """Seconds without data after which an upload is rejected."""
    worker_timeout: PositiveFloat = 300
    """Seconds without a message after which a worker process is killed and its job fails."""

    def check_pixels(self, width: int, height: int, *, is_photo: bool) -> None:
        """Raises a RequestError (413) if the frames of an upload or of a result are too large."""
        limit = self.max_photo_pixels if is_photo else self.max_pixels
        if width * height > limit * 1e6:
            raise RequestError(f"{width}x{height} is more than {limit:g} million pixels: scale it down", 413)


class RequestError(GsanetError):
    """Error response to a request.

    Args:
        status: HTTP status, 4xx.
        after: seconds after which a retry may succeed, for the header ``Retry-After``.
        details: further fields of the JSON response.
    """

    def __init__(self, message: str, status: int = 400, after: int | None = None, **details: float) -> None:
        super().__init__(message)
        self.status, self.after, self.details = status, after, details
