import { getBaton } from "../../../../baton/get-baton";
import { CHALLENGE, isAdmin } from "../../../../baton/login";

const authorize = (request: Request) => isAdmin(request.headers.get("authorization"));

async function serve(request: Request): Promise<Response> {
  // Baton would only refuse. This makes the browser ask for the password.
  if (!authorize(request)) return new Response(null, { status: 401, headers: CHALLENGE });
  const baton = await getBaton();
  return baton.fetchDashboard({ path: "/admin/baton", authorize })(request);
}

export { serve as DELETE, serve as GET, serve as PATCH, serve as POST, serve as PUT };
