"""Updates the outbox: `enqueue` keeps text as text, and gives each task its own unique keys."""

from django.db import migrations

from ..outbox import install


class Migration(migrations.Migration):
    dependencies = (("baton", "0003_outbox_order"),)
    operations = (
        migrations.RunPython(
            lambda _apps, editor: install(editor.connection), migrations.RunPython.noop
        ),
    )
