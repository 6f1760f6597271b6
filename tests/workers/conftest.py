"""The configuration of a batch."""

import pytest
from small import QUICK

from gsanet.workers.task import BatchConfig


@pytest.fixture
def batch(tmp_path):
    """Default settings, with results in ``out``."""
    return BatchConfig(
        str(tmp_path / "out"), arguments=QUICK, save=("masks", "probability"), working_directory=str(tmp_path)
    )
