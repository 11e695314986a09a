// The library behind `varve backup`. docs/decisions/0054-backups.md has the design.

export { type CreatedBackup, type CreateOptions, createBackup } from "./create.ts";
export { type BackupSummary, findBackup, listBackups, summaryOf } from "./listing.ts";
export type { Manifest } from "./manifest.ts";
export { expiredBackups, type Removal, removeBackups } from "./remove.ts";
export { Repository } from "./repository.ts";
export { Restore, type RestoreOptions } from "./restore.ts";
export type { TransferOptions, TransferProgress } from "./transfer.ts";
export { verifyBackup } from "./verify.ts";
