/** Expands environment variables in the values of the configuration file. */
import { invalidField } from '../../domain/base/errors.ts';
import { variable } from '../input/environment.ts';

/** Set for each attempt of a `--run` program, so they are left for that program's shell. */
const attemptVariables = /^CONCLAVE_(?:TASK_\w+|ATTEMPT(?:_TOKEN)?|FENCING_TOKEN)$/;

/** Replaces `${NAME}` and `${NAME:-default}`; `$${` stands for a literal `${`. Throws `INVALID` if a variable is unset or empty. */
export function expandPlaceholders(field: string, text: string): string {
  return text.replaceAll(
    /\$\$\{|\$\{([A-Za-z_]\w*)(?::?-([^{}]*)|:?\?[^{}]*)?\}/g,
    (whole, name: string | undefined, fallback: string | undefined) => {
      if (name === undefined) return '${';
      if (field === 'agent.run' && attemptVariables.test(name)) return whole;
      const value = variable(name) ?? fallback;
      if (value !== undefined) return value;
      throw invalidField(
        field,
        `uses the variable ${name}, which is unset or empty; set it, or write $\${ for a literal \${`,
      );
    },
  );
}
