/**
 * Private exports that the previous release's tests import, and that have since moved or been renamed. Empty this at each release.
 *
 * Each former file lists the files that have its exports now, as in `'src/old.ts': { 'src/new.ts': ['kept', 'renamed as former'] }`.
 */
export const movedImports: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  'src/nats/backup/s2.ts': { 'src/nats/backup/s2.ts': ['DamagedDump as DamagedArchive'] },
  'src/sdk/archive/replay-archive.ts': { 'src/sdk/ledger/replay-entries.ts': ['readEventHistory'] },
  'src/sdk/archive/verify-archive.ts': {
    'src/sdk/ledger/verify-entries.ts': ['verifyEntries as verifyArchive'],
  },
};
