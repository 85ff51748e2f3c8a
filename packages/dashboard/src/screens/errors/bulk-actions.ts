/** The buttons that change many jobs, in their order. */
import { Ban, RotateCw, SlidersHorizontal, Trash2 } from "lucide-react";

export const BULK_ACTIONS = [
  {
    kind: "redrive",
    needs: "jobs:redrive",
    Icon: RotateCw,
    ofChosen: "Redrive",
    ofAll: "Redrive all dead ones",
  },
  {
    kind: "change",
    needs: "jobs:change",
    Icon: SlidersHorizontal,
    ofChosen: "Change",
    ofAll: "Change all waiting ones",
  },
  {
    kind: "cancel",
    needs: "jobs:change",
    Icon: Ban,
    ofChosen: "Cancel",
    ofAll: "Cancel all unfinished ones",
  },
  {
    kind: "delete",
    needs: "jobs:delete",
    Icon: Trash2,
    ofChosen: "Delete",
    ofAll: "Delete all finished ones",
  },
] as const;
