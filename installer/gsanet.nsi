; The installer for Windows. `make installer` builds it. The user's work is in $LOCALAPPDATA\gsanet, which it never touches.
Target amd64-unicode
RequestExecutionLevel user
ManifestDPIAware true
Name "gsanet"
OutFile "..\dist\gsanet-${VERSION}-setup.exe"

!include LogicLib.nsh
!include MUI2.nsh
!include WinMessages.nsh

!define UNINSTALL_KEY "Software\Microsoft\Windows\CurrentVersion\Uninstall\gsanet"
!define CLIP_KEY "Software\Classes\gsanet.clip"
; Only these folders are ever deleted, because the user may install into a folder with other files.
!define APP "$INSTDIR\gsanet-python"
!define NEW "$INSTDIR\.gsanet-setup-new"
!define OLD "$INSTDIR\.gsanet-setup-old"
; Every release has this file. A folder without it belongs to the user.
!define MARKER "${APP}\user_path.py"
!define ARGUMENTS "-I -X utf8 -m gsanet app"

InstallDir "$LOCALAPPDATA\Programs\gsanet"
InstallDirRegKey HKCU "${UNINSTALL_KEY}" "InstallLocation"

!define MUI_LICENSEPAGE_TEXT_TOP "For paid work, switch on commercial use in the app. Setup downloads PyAV, which has GPL code."
!define MUI_FINISHPAGE_RUN "${APP}\pythonw.exe"
!define MUI_FINISHPAGE_RUN_PARAMETERS "${ARGUMENTS}"
!insertmacro MUI_PAGE_LICENSE "..\LICENSE"
!insertmacro MUI_PAGE_DIRECTORY
!insertmacro MUI_PAGE_INSTFILES
!insertmacro MUI_PAGE_FINISH
!insertmacro MUI_UNPAGE_CONFIRM
!insertmacro MUI_UNPAGE_INSTFILES
!insertmacro MUI_LANGUAGE English

!macro ForEachSuffix action
  !insertmacro ${action} .mp4
  !insertmacro ${action} .m4v
  !insertmacro ${action} .mov
  !insertmacro ${action} .webm
  !insertmacro ${action} .mkv
  !insertmacro ${action} .avi
!macroend

!macro AddOpenWith suffix
  WriteRegStr HKCU "Software\Classes\${suffix}\OpenWithProgids" "gsanet.clip" ""
!macroend

!macro RemoveOpenWith suffix
  DeleteRegValue HKCU "Software\Classes\${suffix}\OpenWithProgids" "gsanet.clip"
!macroend

!macro Fail message
  MessageBox MB_ICONSTOP "${message}" /SD IDOK
  Abort "${message}"
!macroend

; Windows refuses to write the library of a running Python.
!macro RequireStopped
  ${If} ${FileExists} "${APP}\python3.dll"
    ClearErrors
    FileOpen $0 "${APP}\python3.dll" a
    ${If} ${Errors}
      !insertmacro Fail "gsanet is running. Choose Quit on its page, and try again."
    ${EndIf}
    FileClose $0
  ${EndIf}
!macroend

!macro ChangePath action
  nsExec::ExecToLog '"${APP}\python.exe" -I "${APP}\user_path.py" ${action}'
  Pop $0
  SendMessage ${HWND_BROADCAST} ${WM_SETTINGCHANGE} 0 "STR:Environment" /TIMEOUT=2000
!macroend

Section
  RMDir "${APP}" ; only an empty one
  ${If} ${FileExists} "${APP}"
  ${AndIfNot} ${FileExists} "${MARKER}"
    !insertmacro Fail "${APP} exists and is no installation of gsanet. Move it away, or choose another folder."
  ${EndIf}
  !insertmacro RequireStopped
  RMDir /r "${NEW}"
  RMDir /r "${OLD}"
  SetOutPath "${NEW}"
  File /r "..\build\windows\app\*"
  SetOutPath "$TEMP"

  StrCpy $1 ""
  ${If} ${FileExists} "$EXEDIR\${PYAV}"
    StrCpy $1 '--no-index --find-links "$EXEDIR\."'
  ${EndIf}
  nsExec::ExecToLog '"${NEW}\python.exe" -I -m pip install --no-user --no-deps --no-cache-dir --disable-pip-version-check \
    --no-warn-script-location --only-binary :all: --require-hashes -r "${NEW}\pyav.txt" $1'
  Pop $0
  ${If} $0 != 0
    SetDetailsView show
    !insertmacro Fail "${PYAV} could not be downloaded, or is damaged. Connect to the internet, or put this file \
      beside the installer. Nothing was changed."
  ${EndIf}

  Rename "${APP}" "${OLD}"
  ClearErrors
  Rename "${NEW}" "${APP}"
  ${If} ${Errors}
    Rename "${OLD}" "${APP}"
    !insertmacro Fail "Another program uses $INSTDIR. Close it, and try again. Nothing was changed."
  ${EndIf}
  RMDir /r "${OLD}"

  SetOutPath "$INSTDIR"
  CreateShortcut "$SMPROGRAMS\gsanet.lnk" "${APP}\pythonw.exe" "${ARGUMENTS}"
  WriteRegStr HKCU "${CLIP_KEY}\Application" "ApplicationName" "gsanet"
  WriteRegStr HKCU "${CLIP_KEY}\shell\open" "FriendlyAppName" "gsanet"
  WriteRegStr HKCU "${CLIP_KEY}\shell\open\command" "" '"${APP}\pythonw.exe" ${ARGUMENTS} "%1"'
  !insertmacro ForEachSuffix AddOpenWith
  !insertmacro ChangePath add

  WriteUninstaller "$INSTDIR\uninstall-gsanet.exe"
  WriteRegStr HKCU "${UNINSTALL_KEY}" "DisplayName" "gsanet"
  WriteRegStr HKCU "${UNINSTALL_KEY}" "DisplayVersion" "${VERSION}"
  WriteRegStr HKCU "${UNINSTALL_KEY}" "InstallLocation" "$INSTDIR"
  WriteRegStr HKCU "${UNINSTALL_KEY}" "UninstallString" '"$INSTDIR\uninstall-gsanet.exe"'
SectionEnd

Function .onInstFailed
  SetOutPath "$TEMP"
  RMDir /r "${NEW}"
  RMDir "$INSTDIR"
FunctionEnd

Section Uninstall
  !insertmacro RequireStopped
  !insertmacro ChangePath remove
  !insertmacro ForEachSuffix RemoveOpenWith
  DeleteRegKey HKCU "${CLIP_KEY}"
  DeleteRegKey HKCU "${UNINSTALL_KEY}"
  Delete "$SMPROGRAMS\gsanet.lnk"
  ${If} ${FileExists} "${MARKER}"
    RMDir /r "${APP}"
  ${EndIf}
  Delete "$INSTDIR\uninstall-gsanet.exe"
  RMDir "$INSTDIR"
SectionEnd
