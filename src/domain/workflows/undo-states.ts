/** How views mark a step that has an undo or commits. The command, MCP and the console share it. */

export const undoStates = ['pending', 'undone', 'committed', 'skipped', 'commits'] as const;
export type UndoState = (typeof undoStates)[number];

export const undoLabels: Readonly<Record<UndoState, string>> = {
  pending: 'can be undone',
  undone: 'undone',
  committed: 'committed',
  skipped: 'undo skipped',
  commits: 'point of no return',
};
