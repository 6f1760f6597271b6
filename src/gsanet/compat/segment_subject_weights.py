"""The choice of subjects for detectors of earlier releases, which have no weights for it beside their file."""

SUBJECT_WEIGHTS = {
    "found": 4.44,
    "share_of_found": -0.63,
    "prominence": 0.35,
    "motion": 0.0,
    "motion_beside_main": 0.0,
    "size_beside_main": 0.01,
    "cut_by_frame": -4.43,
    "predicted_iou": 5.94,
    "living": 0.0,
    "living_iou": 0.0,
    "other_found": -1.65,
    "sharpness_beside_main": 1.23,
    "bias": -5.39,
}
