"""Creates the outbox. Reversing keeps it: it may have jobs that are not delivered yet."""

from typing import Any

from django.db import migrations

from ..outbox import install


def forwards(_apps: Any, schema_editor: Any) -> None:
    install(schema_editor.connection)


class Migration(migrations.Migration):
    initial = True
    operations = (migrations.RunPython(forwards, migrations.RunPython.noop),)
