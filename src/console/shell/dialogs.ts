/** Which of the shell's dialogs is open. Confirmations are in `parts/question.tsx`. */
import { signal } from '@preact/signals';

export const opened = signal<'find' | 'keys' | null>(null);
