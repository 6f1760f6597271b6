"""Pages of ``-h``. Each fits a terminal of 80x24 with its usage line and the prompt."""

_SEGMENT = """
  gsanet segment holiday.mp4 -o holiday.webm
  gsanet segment holiday.mp4 -o new.mp4 --background beach.jpg

  -o FILE             Transparent: .webm, .mov (ProRes), .webp, .gif, .png.
                      With a background: .mp4, .jpg. A FOLDER gets masks.
  --background WHAT   A color, image, video, grayscale or blur (--blur 1..100).
  --behind FILE       A transparent image or video behind the subject: a title.
  --grow PIXELS       Move the edge out, or in if negative; --feather softens.
  --fill-holes SIZE   Close holes, such as 1%; see --harden and --match-light.
  --outline COLOR     A line around the subject; see --outline-width, --shadow.
  --crop              Crop to one steady box. --margin 10% centers the subject.
  --aspect W:H        Shape of the result, or its size: --resolution 1080x1080.
  --scale X           Size of the subject; --move 0.25,0 moves it to the right.
  --invert            Keep the background, and drop the subject.
  --hint X,Y          Cut out the object at this pixel.
  --object WHICH      Cut out: largest, all, people or animals.
  --quality PRESET    fast, balanced or best.
  --start, --end TIME Only this part of the clip, such as 1:02.5.
  --overwrite         Replace an existing result.

`gsanet segment --help` lists all options.
"""

SHORT_HELP = {"segment": _SEGMENT}
"""Command -> its page below the usage line."""
