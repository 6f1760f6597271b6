"""Properties of the reader of journals."""

import tempfile
from itertools import accumulate

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gsanet.results.resume.journal_records import encode_record, read_records
from gsanet.segment.result import result_from_masks
from gsanet.video.clip import Frame

HEADER = b"the header of the journal\n"


@pytest.fixture(scope="module")
def records():
    rng = np.random.default_rng(0)
    frames = [Frame(index, index / 10, str(index), np.zeros((6, 8, 3), np.uint8)) for index in range(4)]
    return [encode_record(result_from_masks(frame, rng.random((6, 8), np.float32))) for frame in frames]


def read(content):
    """The bytes of each record that the reader finds. Their frames must be in order."""
    with tempfile.TemporaryFile(buffering=0) as file:
        file.write(HEADER + content)
        found = [*read_records(file, len(HEADER))]
    assert [record.result().index for record in found] == [*range(len(found))]
    return [(HEADER + content)[record.start : record.end] for record in found]


def complete_before(records, position):
    return [record for record, end in zip(records, accumulate(map(len, records)), strict=True) if end <= position]


def positions(records):
    """Any position in the records, often one near the end of a record."""
    ends = [0, *accumulate(map(len, records))]
    near = st.builds(int.__add__, st.sampled_from(ends), st.integers(-13, 13))
    return st.integers(0, ends[-1]) | near.filter(lambda position: 0 <= position <= ends[-1])


@given(data=st.data(), zeros=st.sampled_from([0, 12, 4096]))
def test_any_cut_gives_the_complete_records_before_it(records, data, zeros):
    """A power failure can also leave zeros after the cut."""
    content, cut = b"".join(records), data.draw(positions(records))
    same = len(content[cut : cut + zeros]) - len(content[cut : cut + zeros].lstrip(b"\0"))  # zeros that were there
    assert read(content[:cut] + bytes(zeros)) == complete_before(records, cut + same)


@given(data=st.data(), bits=st.integers(1, 255))
def test_a_damaged_byte_ends_the_records(records, data, bits):
    content = bytearray(b"".join(records))
    position = min(data.draw(positions(records)), len(content) - 1)
    content[position] ^= bits
    assert read(bytes(content)) == complete_before(records, position)
