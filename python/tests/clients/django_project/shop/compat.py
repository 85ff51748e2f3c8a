"""`django.tasks`, or its backport."""

from importlib import import_module

import django

_PACKAGE = "django.tasks" if django.VERSION >= (6,) else "django_tasks"
task = import_module(_PACKAGE).task
exceptions = import_module(f"{_PACKAGE}.exceptions")
signals = import_module(f"{_PACKAGE}.signals")
