/** Whether a text is a date of the calendar, `YYYY-MM-DD`. `Date.parse` alone takes 30 February for a day in March. */
export function isDate(text: string): boolean {
  if (!/^\d{4}-\d\d-\d\d$/.test(text)) return false;
  return !Number.isNaN(Date.parse(text)) && new Date(text).toISOString().startsWith(text);
}
