"""The same as `batonq.testing`, because a task or function under test brings its own defaults."""

from ..testing import *  # noqa: F403
