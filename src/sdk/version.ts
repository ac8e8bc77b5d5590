/** The package version, shown by the micro service and the command. A test checks it against package.json. */
export const VERSION = '0.11.0';
