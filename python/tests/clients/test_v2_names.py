"""`batonq.v2` and the fixture `baton_v2` are other names for the plain ones."""

from importlib import import_module

import pytest


@pytest.mark.parametrize("part", ["", ".outbox", ".testing"])
def test_a_module_has_the_objects_of_the_plain_one(part):
    plain, other = import_module(f"batonq{part}"), import_module(f"batonq.v2{part}")

    assert other.__all__ == plain.__all__
    assert [one for one in plain.__all__ if getattr(other, one) is not getattr(plain, one)] == []


def test_the_fixture_is_the_plain_one(baton, baton_v2):
    assert baton_v2 is baton
