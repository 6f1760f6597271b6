"""Matches the mask files of a user's folder with its images, by their names."""

import re
from collections.abc import Collection, Mapping, Sequence

from gsanet.data.layout import without_random_prefixes
from gsanet.prepare.archive import Entry
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.frame_names import in_frame_order, natural_key, plain_name
from gsanet.video.inputs.image_sequence import find_originals, shorten_list


def match_masks(masks: Mapping[str, Entry], photos: Collection[str], notes: list[str]) -> dict[str, tuple[Entry, ...]]:
    """Masks by the name of their image. A mask without an image keeps its own name.

    Both ``0001_mask.png`` and ``0001.jpg.png`` belong to ``0001.jpg``. An image can have several masks, such as
    ``0001_cat.png`` and ``0001_dog.png``. Of a mask and its copies, the newest file counts.

    Args:
        photos: names of the images without extension, in the order of the frames.
        notes: gets a sentence if no mask has the name of an image, and they are matched in another way.
    """
    originals = {copy: name for copy, name in find_originals(masks).items() if copy not in photos}
    by_age = sorted(masks.items(), key=lambda item: item[1].path.stat().st_mtime_ns)
    newest = {originals.get(name, name): mask for name, mask in by_age}
    result: dict[str, tuple[Entry, ...]] = {}
    for name in in_frame_order(newest):
        ends = [len(name), *(i for i in reversed(range(len(name))) if not name[i].isalnum())]
        photo = next((name[:end] for end in ends if name[:end] in photos), name)
        result[photo] = (*result.get(photo, ()), newest[name])
    if not result or any(name in photos for name in result):
        return result
    for match, way in ((_by_varying_part, "by a part"), (_in_order, "in the order")):
        if names := match([*result], [*photos]):
            notes.append(f"masks are matched {way} of their names: {next(iter(result.values()))[0]} is {names[0]}")
            return dict(zip(names, result.values(), strict=True))
    return result


def _by_varying_part(masks: Sequence[str], photos: Sequence[str]) -> list[str]:
    """The image of each mask, if names differ only in constant words: ``mask_0008`` and ``frame_0008``. Else empty."""
    keys, images = _varying_parts(masks), dict(zip(_varying_parts(photos), photos, strict=True))
    is_unique = len(set(keys)) == len(masks) and len(images) == len(photos)
    # In mask1 and mask2, the number may count the masks instead of the frames.
    may_count = len(masks) < len(photos) and any(re.fullmatch(r"\d{0,2}", "".join(key)) for key in keys)
    return [images[key] for key in keys] if is_unique and not may_count and images.keys() >= set(keys) else []


def _varying_parts(names: Sequence[str]) -> list[tuple[str, ...]]:
    """Numbers and words of each name, without the words that all names have."""
    parts = [re.findall(r"\d+|[^\d_]+", plain_name(name)) for name in without_random_prefixes(names)]
    constant = {word for word in set(parts[0]).intersection(*parts) if not word.isdecimal()}
    return [tuple(word for word in words if word not in constant) for words in parts]


def _in_order(masks: Sequence[str], photos: Sequence[str]) -> list[str]:
    """All images, if they and the masks are equally long series whose numbers do not contradict. Else empty."""
    masks, plain_photos = without_random_prefixes(masks), without_random_prefixes(photos)
    forms = {re.sub(r"\d+", "0", name) for name in masks}, {re.sub(r"\d+", "0", name) for name in plain_photos}
    if len(masks) != len(photos) or max(map(len, forms)) > 1:
        return []
    of_masks, of_photos = _numbers(masks), _numbers(plain_photos)
    offsets = {a - b for a, b in zip(of_masks, of_photos, strict=False)}
    counts = any(numbers and numbers[-1] - numbers[0] == len(numbers) - 1 for numbers in (of_masks, of_photos))
    return [*photos] if len(masks) == 1 or (of_masks and (counts or offsets in ({-1}, {0}, {1}))) else []


def _numbers(names: Sequence[str]) -> list[int]:
    """The number that varies in names of one form. Empty unless there is exactly one such number."""
    columns = zip(*(map(int, re.findall(r"\d+", name)) for name in names), strict=True)
    varying = {column for column in columns if len(set(column)) > 1}
    return [*varying.pop()] if len(varying) == 1 else []


def require_unshifted(clip: str, photos: Collection[str], masks: Collection[str]) -> None:
    """Checks that masks and images use the same frame numbers.

    With frames numbered from 1 and masks from 0, most masks would be matched with a neighboring frame.

    Raises:
        GsanetError: the masks start and end before the images, or after them.
    """
    patterns = {re.sub(r"\d", "0", photo) for photo in photos}
    numbered = sorted((mask for mask in masks if re.sub(r"\d", "0", mask) in patterns), key=natural_key)
    unmatched = [mask for mask in numbered if mask not in photos]
    if not unmatched or len(unmatched) == len(numbered):
        return
    frames = sorted(photos, key=natural_key)
    starts, ends = ((natural_key(numbered[i]), natural_key(frames[i])) for i in (0, -1))
    if (starts[0] < starts[1] and ends[0] < ends[1]) or (starts[0] > starts[1] and ends[0] > ends[1]):
        raise GsanetError(
            f"{clip}: masks are numbered {numbered[0]} to {numbered[-1]} and images {frames[0]} to {frames[-1]}: "
            "they look shifted; use the same numbers (ffmpeg counts from 1 without -start_number 0), "
            f"or remove {shorten_list(unmatched)}"
        )
