// Nearly every command uses it.
@_exported public import CommandSupport
