/** Of Baton's HTTP port, for the backend and the browser. */
export const BATON_URL: string = process.env["BATON_URL"] ?? "http://127.0.0.1:8080";
