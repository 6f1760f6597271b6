"""Video formats for writing: container, encoder, pixel format and audio."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from fractions import Fraction
from math import ceil

from gsanet.video.color.tags import SWSCALE_MATRICES, default_matrix
from gsanet.video.color.yuv import YuvImage

LARGE = 4_000_000
"""Pixels of a frame: more than 2560x1440."""

HUGE = 4 * LARGE
"""Pixels of a frame: more than 4K."""


@dataclass(frozen=True)
class AudioFormat:
    """Audio codecs of a video format."""

    copied: frozenset[str]
    """Codecs whose packets are copied. The container and its usual players support them."""
    encoder: str
    """Encoder for all other codecs."""
    precise_encoders: Mapping[str, str] = field(default_factory=dict)
    """Sample format of the decoder -> encoder that replaces the usual one, which would round or clip these samples."""
    rate: int | None = None
    """Sample rate in Hz, if the encoder supports only some."""
    bits_per_channel: int | None = None
    """Bits per second."""
    preroll: bool = True
    """Whether packets before time zero are copied. The container must be able to hide them."""


@dataclass(frozen=True)
class VideoFormat:
    """Settings of one video format."""

    container: str
    """Name of the muxer in FFmpeg."""
    encoders: tuple[str, ...]
    """Encoders by preference. The first one in this build of FFmpeg is used."""
    pixels: str
    """Pixel format, with its name in FFmpeg."""
    sound: AudioFormat
    subtitles: tuple[str, ...] = ("mov_text",)
    """Subtitle codecs whose packets are copied. Other text is converted to the first one."""
    options: Mapping[str, str] = field(default_factory=dict)
    """Options of the first encoder. The others have different options."""
    large_options: Mapping[str, str] = field(default_factory=dict)
    """Additional options for frames with more than :data:`LARGE` pixels. They limit the number of frames in the
    encoder."""
    huge_options: Mapping[str, str] = field(default_factory=dict)
    """Additional options for frames with more than :data:`HUGE` pixels."""
    container_options: Mapping[str, str] = field(default_factory=dict)
    """Options of the muxer."""
    alpha: bool = False
    """Whether frames are RGBA with straight alpha."""
    even: bool = False
    """Whether width and height must be even, because of chroma subsampling."""
    square: bool = False
    """Whether frames are scaled to square pixels. PyAV cannot write the sample aspect ratio into this container."""
    smallest: int = 1
    """Minimum width and height in pixels."""
    largest: int = 65_535
    """Maximum width and height in pixels. Larger frames, such as panoramas, are scaled down."""

    def encoded_size(self, width: int, height: int) -> tuple[int, int]:
        """Width and height of frames of this size after padding."""
        return max(self.smallest, width + self.even * width % 2), max(self.smallest, height + self.even * height % 2)

    def takes(self, planes: YuvImage, size: tuple[int, int] | None = None) -> bool:
        """Whether the encoder takes these planes, or a crop of them with *size* (h,w), without a conversion."""
        height, width = size or planes.shape[:2]
        same_colors = planes.color_space == SWSCALE_MATRICES[default_matrix(width, height)] and not planes.full_range
        fits = self.smallest <= min(width, height) and max(width, height) <= self.largest
        return self.pixels in ("yuv420p", "yuva420p") and same_colors and fits and width % 2 == height % 2 == 0

    def options_for(self, pixels: int) -> dict[str, str]:
        """Options of the first encoder for frames with this number of pixels."""
        large = self.large_options if pixels > LARGE else {}
        huge = self.huge_options if pixels > HUGE else {}
        return {**self.options, **large, **huge}


H264 = VideoFormat(
    container="mp4",
    encoders=("libx264", "libopenh264", "h264", "mpeg4"),
    pixels="yuv420p",
    # MP4 also supports MP3, Opus, FLAC and AC-3, but many players do not play them. Apple's are silent with MP3.
    sound=AudioFormat(frozenset({"aac"}), encoder="aac", bits_per_channel=96_000),
    options={"crf": "20", "preset": "superfast"},
    # No lookahead, and slice threads: 8K takes 610 MB instead of 1.5 GB, and files are not larger.
    large_options={"tune": "zerolatency"},
    # Full-pixel motion search needs no upscaled reference frames, which saves 200 MB.
    huge_options={"x264-params": "subme=0"},
    # The index is at the start of the file, so browsers play at once and the file can be piped.
    container_options={"movflags": "+faststart"},
    even=True,
    smallest=16,  # a macroblock
    largest=16_384,
)
"""H.264 in MP4. All common players support it up to level 5.1."""


def exceeds_level_5_1(width: int, height: int, fps: Fraction) -> bool:
    """Whether H.264 needs a higher level for such frames (ITU-T H.264, table A-1). Windows promises only 5.1."""
    columns, rows = ceil(width / 16), ceil(height / 16)  # macroblocks
    return columns * rows > 36_864 or columns * rows * fps > 983_040 or max(columns, rows) > 543


VP9_ALPHA = VideoFormat(
    container="webm",
    encoders=("libvpx-vp9",),
    pixels="yuva420p",
    sound=AudioFormat(frozenset({"opus", "vorbis"}), encoder="libopus", rate=48_000, bits_per_channel=64_000),
    subtitles=("webvtt",),
    # Constant quality. "realtime" selects fast encoding, which costs little at this quality.
    # A "static-thresh" above 0 skips blocks that hardly change, which leaves specks of alpha behind a moving mask.
    options={
        "crf": "24",
        "b": "0",
        "deadline": "realtime",
        "cpu-used": "8",
        "static-thresh": "0",
        "row-mt": "1",
        "auto-alt-ref": "0",
        "lag-in-frames": "0",
    },
    alpha=True,
    square=True,
)
"""VP9 with alpha in WebM: for web pages and video editors."""

MATROSKA_ALPHA = replace(
    VP9_ALPHA,
    container="matroska",
    subtitles=("subrip", "ass", "webvtt", "dvd_subtitle", "dvb_subtitle", "hdmv_pgs_subtitle"),
)
"""The same in Matroska."""

PRORES_4444 = VideoFormat(
    container="mov",
    encoders=("prores_ks",),
    pixels="yuva444p10le",
    sound=AudioFormat(
        # Some video editors do not read compressed audio in ProRes files.
        frozenset({"pcm_s16le", "pcm_s16be", "pcm_s24le", "pcm_s24be", "pcm_s32le", "pcm_f32le", "pcm_f32be"}),
        encoder="pcm_s16le",
        precise_encoders={"s32": "pcm_s24le", "flt": "pcm_f32le", "dbl": "pcm_f32le"},
    ),
    # The finest quantizer, in units of 118. The search for one takes four fifths of the time, and finds the same.
    options={"profile": "4444", "alpha_bits": "8", "vendor": "apl0", "flags": "+qscale", "global_quality": "118"},
    alpha=True,
)
"""ProRes 4444 in QuickTime: for video editors; large files."""
