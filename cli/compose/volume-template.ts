/** Says how to write a volume whose key contains a template such as `{{.Task.Slot}}`. Only the volume's `name` may contain one. */
export function volumeTemplateAdvice(written: string): string {
  const key = written.replaceAll(/[-_.]?\{\{.*?\}\}/g, '').replace(/^[-_.]+/, '') || 'data';
  return `a volume's key cannot contain a template; mount '${key}', and declare \`${key}: { name: ${JSON.stringify(written)} }\` under the top-level \`volumes\` key`;
}
