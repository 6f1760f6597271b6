"""Keeps the reports of ``transformers`` out of the output."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from huggingface_hub.utils.tqdm import are_progress_bars_disabled, enable_progress_bars
from transformers import logging


@contextmanager
def quiet_loading() -> Iterator[None]:
    """Hides the progress bar of loading, and notes on unused counters. Downloads keep their progress bar."""
    with ExitStack() as restore:
        restore.callback(logging.set_verbosity, logging.get_verbosity())
        logging.set_verbosity_error()
        if logging.is_progress_bar_enabled() and not are_progress_bars_disabled():
            restore.callback(logging.enable_progress_bar)
            logging.disable_progress_bar()  # also that of downloads
            enable_progress_bars()
        yield
