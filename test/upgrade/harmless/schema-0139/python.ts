import type { HarmlessPrograms } from "../program.ts";

const FILE = "schema-0139/programs.py";

export const PYTHON: HarmlessPrograms = {
  "a Python task gets the member of a union that its tag names, with its defaults": {
    rows: ["In Python, JSON decides"],
    needs: "Python",
    outcome: Array(2).fill("Transfer(kind='transfer', cents=5)"),
    run: (site) => site.python(FILE, "tagged_union"),
  },
  "a Python function parses the amount and the date that an unannotated task returns": {
    rows: ["In Python, `ctx.call` of an unannotated task"],
    needs: "Python",
    outcome: "3.00 in 2027",
    run: (site) => site.python(FILE, "unannotated_call"),
  },
  "a called Python task raises a group of Fatal errors only, and has nothing to undo": {
    rows: ["In Python, a step or called task"],
    needs: "Python",
    outcome: "failed (declined): no effects, 0 unresolved",
    async run(site) {
      const id = String(await site.python(FILE, "group_of_declines"));
      return `${await site.endOfRun(id)}, ${(await site.client.runs.get(id)).unresolved.length} unresolved`;
    },
  },
  "a Python task moves to another module during a rolling deployment": {
    rows: ["Python workers run tasks of one name"],
    needs: "Python",
    outcome: "sent",
    run(site) {
      const source = "from batonq import task\n\n@task\ndef mail():\n    return 'sent'\n";
      site.file("old/mails.py", source);
      site.file("new/messages.py", source);
      return site.python(FILE, "moved_task");
    },
  },
  "the only slot of a Python worker waits for a subtask that a second worker runs": {
    rows: ["Python handlers can fill all slots"],
    needs: "Python",
    outcome: "part",
    run: (site) => site.python(FILE, "subtask"),
  },
  "two Django workers run the tasks of their own modules, with arguments that resemble references":
    {
      rows: ["`${secret.name}` in arguments of `django.tasks`", "`baton_worker` runs only"],
      needs: "Python",
      outcome: ["mails got Dear ${name}, $${x}", "reports got Dear ${name}, $${x}"],
      run(site) {
        for (const name of ["mails", "reports"])
          site.file(
            `${name}.py`,
            `from django.tasks import task\n\n@task\ndef work(text):\n    return "${name} got " + text\n`,
          );
        site.file(
          "shop_settings.py",
          [
            'INSTALLED_APPS = ["batonq.django"]',
            'TASKS = {"default": {"BACKEND": "batonq.django.BatonBackend"}}',
            'DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}',
          ].join("\n"),
        );
        return site.python(FILE, "django_workers");
      },
    },
};
