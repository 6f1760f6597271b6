"""Converts the names of the fields in the reports of ``gsanet bench`` of earlier releases."""

from collections.abc import Iterable

_RENAMED = {"pictures": "images", "pictures_per_second": "images_per_second"}
"""Of ``gsanet bench loader``, up to ed6623d."""


def migrate_report_fields(names: Iterable[str]) -> set[str]:
    """The current fields of a JSON report with these *names*."""
    fields = {_RENAMED.get(name, name) for name in names}
    if "stages" in fields:  # 2815c0c9 added the first, and ec5dfeec the second
        fields |= {"machine", "networks"}
    return fields
