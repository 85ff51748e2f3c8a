"""Updates the outbox: the function `emit`, an index for its order, and faster compression."""

from django.db import migrations

from ..outbox import install


class Migration(migrations.Migration):
    dependencies = (("baton", "0002_shared_outbox"),)
    operations = (
        migrations.RunPython(
            lambda _apps, editor: install(editor.connection), migrations.RunPython.noop
        ),
    )
