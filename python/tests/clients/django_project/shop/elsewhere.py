"""No worker imports this at its start."""

import os

from django.tasks import task

if os.name == "posix":

    @task
    def direct():
        return "direct"


def traced(name):
    return lambda function: function


@task
@traced(name="another name")
def written():
    return "written"


@task
def apart():
    return os.getpgrp() == os.getpid()
