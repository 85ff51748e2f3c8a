/** What a newcomer may ask, and the pages that answer it. The questions are model-written. */
export const QUESTIONS: Readonly<Record<string, RegExp>> = {
  "run a job every night": /^schedules\./,
  "job is stuck": /^troubleshooting\./,
  "how do I retry a failed job?": /^jobs\./,
  "my job ran twice": /^(jobs|choosing)\./,
  "wait for a human to approve": /^(functions|recipes)\./,
  "limit requests per second": /^limits\./,
  "deploy with docker": /^deploying\./,
  "coming from celery": /^moving\./,
  "write unit tests": /^testing\./,
  "back up the database": /^postgresql\./,
};
