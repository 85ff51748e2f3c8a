"""Updates the outbox, so that a server in this database can take its entries."""

from django.db import migrations

from ..outbox import install


class Migration(migrations.Migration):
    dependencies = (("baton", "0001_outbox"),)
    operations = (
        migrations.RunPython(
            lambda _apps, editor: install(editor.connection), migrations.RunPython.noop
        ),
    )
