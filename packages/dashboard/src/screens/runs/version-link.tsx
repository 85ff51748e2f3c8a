import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { useLacks } from "../../api/identity.ts";
import { VERSIONS_LISTED_MAX, workflowVersions } from "../../api/runs.ts";

interface VersionLinkProps {
  readonly workflow: string;
  readonly version: number;
}

/** The version that a run executes. A run outlives a deleted version, and then there is nothing to link to. */
export function VersionLink({ workflow, version }: VersionLinkProps) {
  const enabled = !useLacks("workflows:read");
  const query = useQuery({ ...workflowVersions(workflow), staleTime: 0, enabled });
  // A list that an earlier screen has read may lack a version that was saved since.
  const versions = query.isFetchedAfterMount && query.isSuccess ? query.data : undefined;
  const isTooOldToList =
    versions?.length === VERSIONS_LISTED_MAX && version < Math.min(...versions);
  if (versions?.includes(version) === false && !isTooOldToList)
    return <span>version {version}, which was deleted</span>;
  return (
    <Link to="/workflows/$name" params={{ name: workflow }} search={{ version: `${version}` }}>
      version {version}
    </Link>
  );
}
