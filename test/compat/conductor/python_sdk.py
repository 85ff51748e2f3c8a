"""Runs a workflow with Conductor's SDK for Python, and prints its status and output as JSON."""

import json
import sys

from conductor.client.automator.task_handler import TaskHandler
from conductor.client.configuration.configuration import Configuration
from conductor.client.orkes_clients import OrkesClients
from conductor.client.worker.worker_task import worker_task
from conductor.client.workflow.conductor_workflow import ConductorWorkflow


@worker_task(task_definition_name="greet")
def greet(name: str) -> str:
    return f"Hello {name}"


def main() -> None:
    configuration = Configuration(server_api_url=sys.argv[1])
    executor = OrkesClients(configuration=configuration).get_workflow_executor()
    workflow = ConductorWorkflow(name="greetings", version=1, executor=executor)
    task = greet(task_ref_name="greet_ref", name=workflow.input("name"))
    workflow >> task
    workflow.output_parameters({"result": task.output("result")})
    workflow.register(True)
    # As at a program's second start. On a POST, this client writes its flags as `True`.
    clients = OrkesClients(configuration=configuration)
    clients.get_metadata_client().register_workflow_def(workflow.to_workflow_def())
    runs = clients.get_workflow_client()
    id = runs.start_workflow_by_name("greetings", {"name": "Bob"}, 1)
    for repair in (runs.restart_workflow, runs.retry_workflow):
        runs.terminate_workflow(id)
        repair(id, True)
    with TaskHandler(configuration=configuration) as workers:
        workers.start_processes()
        run = executor.execute(
            name="greetings", version=1, workflow_input={"name": "Ada"}, wait_for_seconds=60
        )
        print(json.dumps({"status": run.status, "output": run.output}))


if __name__ == "__main__":
    main()
