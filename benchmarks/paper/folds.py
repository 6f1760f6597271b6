"""J&F of a stage-2 recipe by cross-validation: each sequence is segmented by a model that was trained without it.

    W=benchmarks/lite-stage1.safetensors
    python -m benchmarks.paper.folds DATA -o runs/folds --pretrained $W [--set train.steps=300 ...]
    python -m benchmarks.paper.folds DATA -o runs/folds-b --pretrained $W [...] --compare runs/folds

DATA is a folder in the data layout. Its training sequences are sorted by name. With N folds, fold K holds out every Nth
sequence, starting with sequence K. The script trains one model per fold, and the model segments the held-out sequences.
All masks are then evaluated together. The scores have a 95 % interval over the sequences. --compare adds the difference
to another recipe, sequence by sequence.

`lite-stage1.safetensors` has the weights of a short stage 1 of the light model (1,000 steps on DUTS, 43 minutes on two
cores). It has seen no video, so a comparison can start without running stage 1 first. It is not meant for segmentation.
`lite-fold1.safetensors` is the model of the second of two folds (benchmarks/README.md). License of both: CC BY-NC 4.0.

Finished folds in the output folder are kept, and interrupted runs continue. Several processes with different --only can
share the work. Use a new output folder for a changed recipe.
"""

import argparse
import json
from pathlib import Path

from benchmarks.paper.command import SCORES_FILE, run_gsanet, train_and_score
from gsanet.data.layout import sequences


def run_fold(arguments: argparse.Namespace, fold: int, held_out: list[str]) -> None:
    """Train a model without the sequences *held_out* and segment them, unless the scores of this fold exist."""
    folder = arguments.out / f"fold{fold}"
    if (folder / SCORES_FILE).is_file():
        return
    print(f"fold {fold}, without {', '.join(held_out)}", flush=True)
    train_arguments = ["--pretrained", arguments.pretrained] if arguments.pretrained else []
    for change in (f"train.held_out={json.dumps(held_out)}", *arguments.set):
        train_arguments += ["--set", change]
    score_arguments = ["--sequences", ",".join(held_out), "-o", arguments.out / "masks", "--quality", arguments.quality]
    train_and_score(folder, arguments.recipe, arguments.data, train_arguments, score_arguments)


def main() -> None:
    """Run the missing folds, then evaluate the masks of all finished folds."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--pretrained", help="weights that have seen no sequence of DATA, such as those of stage 1")
    parser.add_argument("--recipe", default="lite", metavar="NAME|FILE")
    parser.add_argument(
        "--set", action="append", default=[], metavar="NAME=VALUE", help="change a setting of the recipe; repeatable"
    )
    parser.add_argument("--folds", type=int, default=5, help="number of folds")
    parser.add_argument("--only", default="", metavar="K,...", help="run only these folds, counted from 0")
    parser.add_argument("--quality", default="plain")
    parser.add_argument("--compare", type=Path, metavar="FOLDER", help="output folder of another recipe")
    arguments = parser.parse_args()
    dataset = arguments.data / "DAVIS_train"
    names = [sequence.name for sequence in sequences(dataset, need_gt=True, check_sizes=False)]
    held_out = {fold: names[fold :: arguments.folds] for fold in range(arguments.folds)}
    selected = [int(text) for text in arguments.only.split(",") if text]
    for fold in selected or held_out:
        run_fold(arguments, fold, held_out[fold])
    finished = [fold for fold in held_out if (arguments.out / f"fold{fold}" / SCORES_FILE).is_file()]
    segmented = sorted(name for fold in finished for name in held_out[fold])
    evaluate_arguments = ["--sequences", ",".join(segmented), "--json", arguments.out / SCORES_FILE]
    if arguments.compare is not None:
        evaluate_arguments += ["--compare", arguments.compare / SCORES_FILE]
    run_gsanet("evaluate", arguments.out / "masks", dataset, *evaluate_arguments, show_output=True)


if __name__ == "__main__":
    main()
