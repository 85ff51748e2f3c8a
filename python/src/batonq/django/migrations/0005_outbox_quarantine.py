"""Updates the outbox: adds the index of quarantined entries."""

from django.db import migrations

from ..outbox import install


class Migration(migrations.Migration):
    dependencies = (("baton", "0004_outbox_text"),)
    operations = (
        migrations.RunPython(
            lambda _apps, editor: install(editor.connection), migrations.RunPython.noop
        ),
    )
