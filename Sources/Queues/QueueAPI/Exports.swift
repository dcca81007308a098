// Almost every file here, and in the targets on top, uses the context and the replica of a node.
@_exported public import TandemNodeAPI
