const { Fatal, JobFailedError, task } = require("@baton/sdk");
const { testContext } = require("@baton/sdk/testing");
const { startBaton } = require("@baton/server/testing");

const half = task({
  name: "half",
  run: ({ cents }) => {
    if (cents % 2 === 1) throw new Fatal("odd");
    return { cents: cents / 2 };
  },
});

test("runs a task alone", async () => {
  expect(await half.run({ cents: 4 }, testContext())).toEqual({ cents: 2 });
});

test("runs jobs on a server", async () => {
  const baton = await startBaton({ tasks: [half] });
  try {
    const even = await baton.client.enqueue(half, { cents: 4 });
    const odd = await baton.client.enqueue(half, { cents: 5 });

    expect(await even.result()).toEqual({ cents: 2 });
    await expect(odd.result()).rejects.toBeInstanceOf(JobFailedError);
  } finally {
    await baton.stop();
  }
}, 300_000);
