import styles from "./first-task.module.css";

const EXAMPLE = `import { createWorker, task } from "@baton/sdk";

const greet = task({ name: "greet", run: (name) => \`Hello, \${name}!\` });
await createWorker({ tasks: [greet] }).start();`;

/** Shows how to create a first task. */
export function FirstTask() {
  return (
    <>
      <p>
        A task is a function of yours. It is known here once a worker that runs it has connected:
      </p>
      <pre className={styles.example} tabIndex={0}>
        {EXAMPLE}
      </pre>
    </>
  );
}
