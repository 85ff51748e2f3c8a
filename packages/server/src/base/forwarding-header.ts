/**
 * Headers that proxies and tunnels add to a request. `X-Forwarded-Prefix` is not among them: an application that mounts the dashboard
 * sends it, and has decided itself who may pass. The Python SDK has the same list in dashboard/proxy.py.
 */
export const FORWARDING_HEADER =
  /^(?:forwarded(?:-.*)?|via|x-(?:original-)?forwarded(?!-prefix$).*|(?:.*-)?(?:client|connecting|real)-ip|x-envoy-.*|tailscale-.*)$/;
