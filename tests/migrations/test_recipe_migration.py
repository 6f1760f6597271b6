"""Properties of the migration of recipes."""

from hypothesis import given
from hypothesis import strategies as st

from gsanet.migrations.recipe import FORMAT, migrate_recipe

STAGE = st.fixed_dictionaries(
    {}, optional={"steps": st.integers(0, 10**6), "lr": st.floats(0, 1), "held_out": st.lists(st.text(min_size=1))}
)
OF_THIRD_STAGE = st.fixed_dictionaries(
    {}, optional={"images": st.text(), "segments": st.text(), "only_clicks": st.booleans(), "video_share": st.floats()}
)
RECIPES = st.fixed_dictionaries({}, optional={"seed": st.integers(0, 10**6), "pretrain": STAGE, "train": STAGE})


@st.composite
def old_and_current(draw):
    """A recipe of format 1, and the same recipe without the third stage."""
    current = draw(RECIPES)
    old = {name: value | draw(OF_THIRD_STAGE) if name != "seed" else value for name, value in current.items()}
    return old | draw(st.fixed_dictionaries({}, optional={"refine": STAGE})), current


@given(old_and_current())
def test_only_the_third_stage_is_dropped(recipes):
    old, current = recipes
    assert migrate_recipe(old) == current == migrate_recipe(current)


@given(old_and_current())
def test_the_result_is_a_valid_recipe(recipes):
    from gsanet.training.config import TrainingConfig
    from gsanet.utils.config import parse_config

    assert parse_config(TrainingConfig, migrate_recipe(recipes[0])).format == FORMAT


@given(old_and_current())
def test_a_recipe_with_a_format_keeps_its_unknown_settings(recipes):
    """They are mistakes, which the validation reports."""
    numbered = recipes[0] | {"format": FORMAT}
    assert migrate_recipe(numbered) == numbered
