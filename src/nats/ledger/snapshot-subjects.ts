/**
 * Stream and subject names of the snapshot store. A snapshot's name is one token, `<sequence>-<random>`. Its parts are
 * `<name>.manifest` and `<name>.<chunk>`, with chunks numbered from 0.
 */
import { sequenceOf, type SnapshotPart } from '../../snapshots/parts.ts';
import { subjectsOf } from '../../wire/subjects.ts';

export interface SnapshotSubjects {
  readonly stream: string;
  /** Every part of every snapshot. */
  readonly all: string;
  /** Every part of one snapshot. */
  parts(name: string): string;
  manifest(name: string): string;
  chunk(name: string, index: number): string;
  /** Null for a subject that is not of this form. */
  partOf(subject: string): SnapshotPart | null;
}

const partForm = /^([^.]+)\.(?:(manifest)|(\d{1,9}))$/;

/** Throws INVALID for an invalid fleet name. */
export function snapshotSubjectsOf(fleet: string): SnapshotSubjects {
  const { snapshotStream: stream, snapshot: parts } = subjectsOf(fleet);
  const root = `_conclave.${fleet}.snapshot.`;
  return {
    stream,
    all: `${root}>`,
    parts,
    manifest: (name) => `${root}${name}.manifest`,
    chunk: (name, index) => `${root}${name}.${index}`,
    partOf: (subject) => {
      const match = subject.startsWith(root) ? partForm.exec(subject.slice(root.length)) : null;
      const name = match?.[1];
      if (name === undefined || sequenceOf(name) === null) return null;
      return { name, chunk: match?.[3] === undefined ? null : Number(match[3]) };
    },
  };
}
