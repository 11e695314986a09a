// The client listener's .proto files in the form that server reflection sends.

export interface ReflectedFile {
  /** The path by which other .proto files import this one. */
  readonly name: string;
  readonly imports: readonly string[];
  /** The full names of the file's services, without a leading dot. */
  readonly services: readonly string[];
  /** The full names of the file's services, methods, messages and enums. */
  readonly symbols: readonly string[];
  /** A FileDescriptorProto in base64. */
  readonly descriptor: string;
}

export async function loadReflectedFiles(): Promise<readonly ReflectedFile[]> {
  return (await import("./reflection.gen.ts")).files;
}
