const DOOR_RECORD_KINDS = ["event_handler", "schema", "environment", "tags", "worker"] as const;

export interface DoorRecordKey {
  readonly kind: (typeof DOOR_RECORD_KINDS)[number];
  readonly name: string;
  readonly version: number;
}

/** A key whose version may be absent. */
export type DoorRecordName = Omit<DoorRecordKey, "version"> & {
  readonly version?: number | undefined;
};

/** What a client of a compatibility door keeps on the server. */
export interface DoorRecord extends DoorRecordKey {
  readonly value: unknown;
  readonly createdAt: Date;
  readonly updatedAt: Date;
  readonly createdBy: string;
  readonly updatedBy: string;
}
