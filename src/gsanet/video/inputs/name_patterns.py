"""Names that cameras and programs give to files and folders.

``tests/video/inputs/test_name_patterns.py`` has examples of each. Add a name that is read wrongly there first.
"""

import re
from functools import partial

_pattern = partial(re.compile, flags=re.S | re.I)

# Frames and photographs

FRAME = _pattern(r"^(?:.*frame)?[\W_]*(\d+)$")
"""The name is only a frame number."""

CAMERA = _pattern(r"^(?-i:[A-Z_][A-Z0-9_]{3})(\d{4})$")
"""The DCF standard. After 9999 comes 0001. GoPro and Panasonic cameras then raise the digit
before: ``G0019999``, ``G0020001``."""

LAST_NUMBER = _pattern(r"^(.*?)(\d+)(\D*)$")

RANDOM_PREFIX = _pattern(r"^(?:[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}|[0-9a-f]{6,40})[-_](?=.)")
"""Label Studio and other annotation tools add a UUID or a part of one."""

# Dates and times

TIME = _pattern(
    r"(?<!\d)(?:(?:19|20)\d\d([-_.]?)[01]\d\1[0-3]\d(?:\D[0-2]\d\D?[0-5]\d\D?[0-5]\d|$)"
    r"|[0-2]\d([-_.:])[0-5]\d\2[0-5]\d(?=\D\d\d(?!\d))|^[0-2]\d([-_.:])[0-5]\d\3[0-5]\d$"
    r"|\d+[dh]\d+[hm]\d+(?=[ms])|1\d{9})(?:\D\d{2,3}(?!\d))?"
)
"""A date, a date and time, a timecode or a Unix time. A frame number after it does not belong to it."""

DATE = _pattern(r"(?<!\d)((?:19|20)\d\d)\D?(\d\d)\D?(\d\d)(?:\D{0,4}([0-2]\d)\D?([0-5]\d)(?:\D?([0-5]\d))?)?(?!\d)")
"""Year, month and day, and a time after them."""

YEAR_LAST = _pattern(r"(?<!\d)(\d\d?)([-_. ])(\d\d?)\2((?:19|20)\d\d)(?!\d)")

UNIX_TIME = _pattern(r"(?<!\d)(1\d{9})[._]?((?:\d{3}){0,3})(?!\d)")
"""Seconds since 1970 with a fraction, from robots and cameras for research."""

# Images that accompany color images

COLOR = _pattern(r"beauty|combined|rgb|(?:^|[^a-z])(?:colou?r|image)(?:[^a-z]|$)")

NOT_COLOR = _pattern(
    r"depth|disp|mask|label|seg|normal|flow|infra|albedo|diffuse|specular|gloss|shadow|emission|occlusion|crypto"
    r"|position|reflection|refraction"
    r"|(?:^|[^a-z])(?:ir|gt|ann|alpha|right|ao|uv|z|mist|vector)(?:[^a-z]|$)"
)
"""Depth, masks and render passes."""

MASK_FOLDER = _pattern(r"mask|label|annot|matte|truth|depth|(?:^|[^a-z])(?:gt|ann|ids|flow)(?:[^a-z]|$)")

VIDEO_COPIES = _pattern(r"^(?:prox(?:y|ies)|thumb(?:nail)?s?)$")
"""Editors and cameras add such folders and images to a folder of videos."""

# Masks

FROM_ZERO = _pattern(r"^(?:(?:\d{5}|frame_\d{6})(?:\D.*)?|(?:frame_?)?(?:0|[1-9]\d*))$")
"""gsanet and CVAT count from 0, and so do numbers without leading zeros."""

FROM_ONE = _pattern(r"_\d{5}_$")

NUMBERED = _pattern(r"\d{3}|^(frame_?)?\d+$")
"""The name has a frame number. In others, such as ``mask2``, the number may mean anything."""

RANDOM_PART = _pattern(r"(?<![^\W_])(?=\d*[a-f])[0-9a-f]{8,40}(?![^\W_])[-_]?|^\d{8}-(?=\d{5})|_delay-[\d.]+s$")
"""Label Studio and Roboflow add random digits, and ezgif.com the duration of the frame."""

LABEL_STUDIO_TASK = _pattern(r"^task-\d+-annotation-\d+")
"""The numbers are those of tasks, not of frames."""

COPY = _pattern(
    r"^(?:(.*\d)(?: \d+| ?\(\d+\)|\.png)"
    r"|(?:copy of|kopie von|copie de|copia d[ei]) (.+)"
    r"|(.+?)(?: [-–—] [^\W\d]+|[ _(-]+(?:copy|copia|copie|kopia|kopie|kopi|副本|コピー|edit(?:ed)?|fixed|new|final"
    r"|old|backup|original))\)?"
    r"(?:[ _-]?\(?\d+\)?)?)$"
)
"""Editors and browsers give these names to copies. Windows adds a dash and a word of its language."""

CLOUD_COPY = _pattern(
    r"(?:(?<=\d)-(?:(?-i:(?:DESKTOP|LAPTOP|WIN)-[A-Z\d]+)|\D*\b(?-i:PC|i?Mac|MacBook)\b.*)"
    r"| ?[([][^([]*(?:confli[ct]|konfli[kc]t|конфликт|競合|冲突|衝突)[^)\]]*[)\]]"
    r"|(?:[._]|_[^_]+_\w{3}-\d\d-\d{4}-\d{4}_)(?:sync-|case)?conflict(?:-\d{8}-\d{6}.*)?)$"
)
"""Endings that Dropbox, Nextcloud, Syncthing and Synology give to files that two computers changed. OneDrive adds the
name of the computer."""
