/** A process of a cluster, as people see it. */
export interface ClusterProcess {
  readonly name: string;
  /** Absent: it has ended since. */
  readonly pid: number | undefined;
  /** Of the PostgreSQL that a Patroni watches over. */
  readonly databasePid?: number | undefined;
  /** What it serves, or is. */
  readonly places: readonly string[];
  readonly logFile: string;
  /** It ran already. */
  readonly isOld: boolean;
}
