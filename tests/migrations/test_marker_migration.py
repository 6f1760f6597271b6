"""Properties of the migration of upload markers."""

import json

from hypothesis import given
from hypothesis import strategies as st

from gsanet.migrations.upload_marker import migrate_marker


def test_an_old_marker_lists_no_files():
    assert json.loads(migrate_marker(b"gsanet\n")) == []


@given(st.lists(st.text()))
def test_a_current_marker_stays(paths):
    content = json.dumps(paths).encode()
    assert migrate_marker(content) == content
