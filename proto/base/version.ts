/** Of all programs of the project; package.json says the same. */
export const version = '0.2.0';
